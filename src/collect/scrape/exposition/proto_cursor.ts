/** The protobuf cursor for scrapes: malformed input fails the scrape. */
import { ProtobufCursor } from '../../../lib/base/index.ts';
import { ExpositionError } from '../errors.ts';

export { Wire } from '../../../lib/base/index.ts';

export class ProtoCursor extends ProtobufCursor {
  protected override malformed(reason: string): ExpositionError {
    return new ExpositionError(reason);
  }
}
