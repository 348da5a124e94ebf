/** A job with `honor_labels` identifies itself in its requests, so that the built-in Pushgateway knows who scrapes it. */
import { hash } from 'node:crypto';

export const jobHeader = 'x-torchring-job';
export const clusterHeader = 'x-torchring-cluster';
/** The hash of the target's labels, in hexadecimal. */
export const targetHeader = 'x-torchring-target';

/** A job's name need not be a valid header value, and a target need not learn the cluster ID. */
export const digestOf = (name: string): string => hash('sha256', name).slice(0, 16);
