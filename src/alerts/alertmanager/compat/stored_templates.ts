/** Each release stores a copy of its templates with the receivers that it creates. */
import { hash } from 'node:crypto';
import { linkedTemplates } from '../notifiers/linked_messages.ts';

/** The SHA-256 digests of the templates that 0.7.0 and 0.8.0 stored. */
const digests: readonly string[] = [
  '45d8d19907912459e9e4860088401d56485b99db82b471fef2a92e0ee255864d',
  '87ed56793c49042841b03eb7151ab2f2d50bffba7e09367556f85239c36b1a5c',
];

/** Replaces an unedited copy with today's templates, and returns any other text as it is. */
export const withCurrentTemplates = (text: string): string =>
  digests.includes(hash('sha256', text.replaceAll('\r\n', '\n').trim())) ? linkedTemplates : text;
