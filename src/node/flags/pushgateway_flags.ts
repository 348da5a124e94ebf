import { parseByteSize } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import { optionalAddress, parseSwitch, wholeNumber } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const mebibyte = 1024 * 1024;

export interface PushgatewayFlags {
  readonly webEnablePushgateway: boolean;
  readonly pushgatewayListenAddress: string;
  readonly pushgatewayTtlMs: number;
  readonly pushgatewayBodyBytesMax: number;
  readonly pushgatewayGroupsMax: number;
  readonly pushgatewaySeriesMax: number;
}

export const isPushgatewayEnabled = (flags: PushgatewayFlags): boolean =>
  flags.webEnablePushgateway || flags.pushgatewayListenAddress !== '';

function parseBodySize(text: string): number {
  const bytes = parseByteSize(text);
  if (bytes < 1 || bytes > 16 * mebibyte) throw new Error('must be from 1B to 16MB');
  return bytes;
}

export const pushgatewayFlags: FlagsOf<PushgatewayFlags> = {
  webEnablePushgateway: {
    name: 'web.enable-pushgateway',
    group: 'Pushgateway',
    help: 'Serve the Pushgateway API under /pushgateway, and its page in the web UI.',
    initial: false,
    parse: parseSwitch,
  },
  pushgatewayListenAddress: {
    name: 'pushgateway.listen-address',
    group: 'Pushgateway',
    help: 'Serve the Pushgateway API on this address, by convention :9091.',
    value: 'host:port',
    initial: '',
    parse: optionalAddress,
  },
  pushgatewayTtlMs: {
    name: 'pushgateway.ttl',
    group: 'Pushgateway',
    help: 'Delete a group this long after its last successful push; 0 means never.',
    value: 'duration',
    initial: 0,
    parse: parseDuration,
  },
  pushgatewayBodyBytesMax: {
    name: 'pushgateway.max-body-size',
    group: 'Pushgateway',
    help: 'Maximum size of a push, before and after decompression.',
    value: 'size',
    initial: 4 * mebibyte,
    parse: parseBodySize,
  },
  pushgatewayGroupsMax: {
    name: 'pushgateway.max-groups',
    group: 'Pushgateway',
    help: 'Maximum number of groups, up to 30000.',
    value: 'count',
    initial: 20_000,
    parse: wholeNumber(1, 30_000),
  },
  pushgatewaySeriesMax: {
    name: 'pushgateway.max-series',
    group: 'Pushgateway',
    help: 'Maximum number of pushed series in all groups.',
    value: 'count',
    initial: 200_000,
    parse: wholeNumber(1, 1_000_000),
  },
};
