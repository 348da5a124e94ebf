import type { TlsConfig } from '../../../lib/config/index.ts';

export interface EmailConfig {
  readonly sendResolved: boolean;
  readonly to: string;
  readonly from: string;
  readonly hello: string;
  /** host:port. */
  readonly smarthost: string;
  readonly authUsername: string;
  readonly authPassword: string;
  readonly authPasswordFile: string;
  readonly authSecret: string;
  readonly authSecretFile: string;
  readonly authIdentity: string;
  /** Names in canonical form (`Reply-To`). */
  readonly headers: Readonly<Record<string, string>>;
  readonly html: string;
  readonly text: string;
  readonly requireTls: boolean;
  readonly tlsConfig: TlsConfig;
  /** undefined: TLS from the start on port 465 only. */
  readonly forceImplicitTls: boolean | undefined;
  readonly threading: { readonly enabled: boolean; readonly threadByDate: string };
}
