/** Parses responses of the EC2 Query API. Loaded on first use. */
import { XMLParser } from 'fast-xml-parser';
import { ApiError } from '../errors.ts';

const parser = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  htmlEntities: true,
  isArray: (name) => name === 'item',
});

export function parseResponse<T>(action: string, text: string): T {
  // Validation rejects a truncated list, which would otherwise drop targets.
  const response: T | undefined = parser.parse(text, true)[`${action}Response`];
  if (response === undefined) throw new ApiError(0, `the response to ${action} is not from the EC2 API`);
  return response;
}
