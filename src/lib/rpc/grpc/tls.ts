/** Mutual TLS between nodes: both sides show a certificate of the cluster's own authority. */
import { ChannelCredentials, experimental, ServerCredentials } from '@grpc/grpc-js';
import type { Clock, Logger } from '../../base/index.ts';
import { type ClusterTlsFiles, TlsFileWatch } from '../tls_files.ts';
import { peerNameCheck } from '../tls_names.ts';

export interface TransportCredentials {
  readonly server: ServerCredentials;
  readonly client: ChannelCredentials;
  readonly serverName: string | undefined;
  /** Call this when the credentials are no longer used. */
  readonly release: () => void;
}

/** Without files connections are plain text. Rejects when the files can't be used. */
export async function loadCredentials(
  files: ClusterTlsFiles | undefined,
  deps: { readonly clock: Clock; readonly log: Logger },
): Promise<TransportCredentials> {
  if (files === undefined) {
    return {
      server: ServerCredentials.createInsecure(),
      client: ChannelCredentials.createInsecure(),
      serverName: undefined,
      release: () => undefined,
    };
  }
  const watch = await TlsFileWatch.open(files, deps);
  return {
    server: experimental.createCertificateProviderServerCredentials(watch, watch, true),
    client: experimental.createCertificateProviderChannelCredentials(watch, watch, {
      checkServerIdentity: peerNameCheck(files),
    }),
    serverName: files.serverName,
    release: () => watch.stop(),
  };
}
