/** The title/value pairs in the attachments of Slack, Mattermost and Rocket.Chat. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';

const { field, string, bool, optional } = decode;

export interface AttachmentField {
  readonly title: string;
  readonly value: string;
  readonly short: boolean | undefined;
}

export function attachmentField(product: string): Decoder<AttachmentField> {
  return decode.object<AttachmentField>(
    { title: field('title', string), value: field('value', string), short: field('short', optional(bool)) },
    ({ title, value }, report) => {
      if (title === '') report(`missing title in ${product} field configuration`, 'title');
      if (value === '') report(`missing value in ${product} field configuration`, 'value');
    },
  );
}

export function expandFields(
  fields: readonly AttachmentField[],
  shortByDefault: boolean | undefined,
  notification: Notification,
): Promise<object[]> {
  return Promise.all(
    fields.map(async ({ title, value, short }) => ({
      ...omitEmpty(await notification.texts({ title, value })),
      short: short ?? shortByDefault,
    })),
  );
}
