/** A job with `honor_labels` identifies itself in its requests, so that the built-in Pushgateway knows who scrapes it. */
import { hash } from 'node:crypto';

export const jobHeader = 'x-torchring-job';

/** A digest, since a job's name need not be a valid header value. */
export const jobIdOf = (jobName: string): string => hash('sha256', jobName).slice(0, 16);
