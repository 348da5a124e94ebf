/**
 * Looks up a name with every search domain and at every server. A name counts as nonexistent only if a server said so
 * for each of its full names. After a server failure, the previous result must stay.
 */
import { errorText, type Logger } from '../../../lib/base/index.ts';
import { candidateNames, type ResolverConfig } from '../../../lib/http/index.ts';
import { DnsError } from '../errors.ts';
import { type DnsAnswer, type ExchangeDeps, queryServer } from './exchange.ts';
import { type DnsRecord, type RecordType, responseCodes } from './message.ts';

export interface LookupDeps extends ExchangeDeps {
  readonly log: Logger;
  readonly port: number;
}

/** The records found, none when the name has none or does not exist. Rejects with DnsError when that is not known. */
export async function lookUp(
  name: string,
  type: RecordType,
  config: ResolverConfig,
  deps: LookupDeps,
): Promise<readonly DnsRecord[]> {
  let isSure = true;
  for (const candidate of candidateNames(name, config)) {
    deps.signal.throwIfAborted();
    const answer = await queryAnyServer(candidate, type, config, deps);
    if (answer?.code === responseCodes.success) return answer.records;
    if (answer === undefined) isSure = false;
  }
  if (isSure) return [];
  throw new DnsError(
    `could not resolve ${JSON.stringify(name)}: all servers responded with errors to at least one search domain`,
  );
}

/** The first response that says whether the name exists. */
async function queryAnyServer(
  name: string,
  type: RecordType,
  { servers }: ResolverConfig,
  deps: LookupDeps,
): Promise<DnsAnswer | undefined> {
  for (const host of servers) {
    try {
      const answer = await queryServer({ host, port: deps.port }, name, type, deps);
      if (answer.code === responseCodes.success || answer.code === responseCodes.nameError) return answer;
    } catch (error) {
      deps.log.warn({ server: host, name, err: errorText(error) }, 'DNS resolution failed');
    }
  }
  return undefined;
}
