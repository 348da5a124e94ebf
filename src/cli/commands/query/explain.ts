/** `torchring query explain`: has a running node answer a query and shows what its operators did, and where. */
import type { ApiClient } from '../../client/api_client.ts';

export interface ExplainArguments {
  readonly expr: string;
  /** As the API takes them. With a start it is a range query, which needs an end and a step. */
  readonly start: string | undefined;
  readonly end: string | undefined;
  readonly step: string | undefined;
  readonly time: string | undefined;
}

export interface QueryOutput {
  readonly out: (text: string) => void;
  readonly error: (text: string) => void;
}

const deadlineMs = 300_000;

interface ApiResponse {
  readonly status?: string;
  readonly error?: string;
  readonly data?: { readonly explain?: string };
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

/** Resolves with the exit code: 1 when the query failed. Rejects when the node does not respond. */
export async function explainQuery(
  client: ApiClient,
  asked: ExplainArguments,
  output: QueryOutput,
): Promise<number> {
  const { expr, start, end, step, time } = asked;
  const form = new URLSearchParams({ query: expr, explain: 'true' });
  for (const [name, value] of Object.entries({ start, end, step, time })) {
    if (value !== undefined) form.set(name, value);
  }
  const path = start === undefined ? 'query' : 'query_range';
  const { json } = await client.ask('POST', path, deadlineMs, form);
  return show((json ?? {}) as ApiResponse, output);
}

function show({ status, error, data, warnings = [], infos = [] }: ApiResponse, output: QueryOutput): number {
  if (status !== 'success') {
    output.error(`${error ?? 'the response is not from a Prometheus API'}\n`);
    return 1;
  }
  output.out(`${data?.explain ?? 'the server does not support explain'}\n`);
  for (const text of [...warnings, ...infos]) output.error(`${text}\n`);
  return 0;
}
