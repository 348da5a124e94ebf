import { CodedError } from '../../base/index.ts';

/** It is not known whether the name exists. */
export class DnsError extends CodedError {
  override readonly name = 'DnsError';
  constructor(message: string, options?: { cause?: unknown }) {
    super('dns_lookup', message, options);
  }
}

export class DnsTimeoutError extends DnsError {
  constructor() {
    super('i/o timeout');
  }
}
