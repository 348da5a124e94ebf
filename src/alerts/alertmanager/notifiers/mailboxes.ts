/**
 * Reads mail addresses as people write them. Nodemailer refuses a malformed entry, such as `"ops@example.com"` or
 * `alerts@example.com <noreply@example.com>`. A page must still go out, so such an entry is repaired.
 */
import addressparser from 'nodemailer/lib/addressparser';

interface Mailbox {
  readonly name: string;
  /** Empty if the entry has none. */
  readonly address: string;
}

const addressHeaders = /^(from|sender|to|cc|bcc|reply-to)$/i;

const entriesOf = (text: string): Mailbox[] => addressparser(text, { flatten: true });

/** A refused entry has its whole text as its name. Its address is the first in angle brackets, or else the first of all. */
function repaired(entry: Mailbox): Mailbox {
  if (entry.address !== '') return entry;
  const words = entry.name.match(/<[^\s<>]*>|[^\s<>"()]+/g) ?? [];
  const addresses = words.filter((word) => word.includes('@'));
  const address = addresses.find((word) => word.startsWith('<')) ?? addresses[0] ?? '';
  const name = words.filter((word) => word !== address).join(' ');
  return { name: name.replace(/[<>]/g, ''), address: address.replace(/[<>]/g, '') };
}

export const mailboxesOf = (text: string): Mailbox[] => entriesOf(text).map(repaired);

/** What nodemailer must be given for a header, so that it leaves no address out. */
export function headerValue(name: string, text: string): string | Mailbox[] {
  const isMalformed = addressHeaders.test(name) && entriesOf(text).some(({ address }) => address === '');
  return isMalformed ? mailboxesOf(text) : text;
}
