/**
 * A mail that reached only some of its recipients. It is logged as sent, so that those get no duplicate and do get the
 * resolution. The others are kept with the log entry, and each flush retries them alone.
 */

interface WithReceiverData {
  readonly receiverData?: Readonly<Record<string, string>>;
}

const key = 'pendingRecipients';

/** `sent` is an entry of the notification log, or a request that is being sent. */
export const isPartlyDelivered = (sent: WithReceiverData | undefined): boolean =>
  sent?.receiverData?.[key] !== undefined;

/** Undefined: the notification is for all recipients. */
export const pendingRecipients = (sent: WithReceiverData): readonly string[] | undefined =>
  sent.receiverData?.[key]?.split('\n');

export function setPendingRecipients(
  receiverData: Record<string, string>,
  recipients: readonly string[],
): void {
  if (recipients.length === 0) delete receiverData[key];
  else receiverData[key] = recipients.join('\n');
}
