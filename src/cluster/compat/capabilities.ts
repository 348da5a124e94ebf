/** Release 0.2.0 uses each of these features only while every member announces its name in gossip. */
export const capabilitiesOfRelease02: readonly string[] = [
  'problems',
  'stopping',
  'clocks',
  'alert-state',
  'config-agreement',
  'scrub',
  'pushgateway',
  'transfer',
  'query-batches',
  'broadcast-joins',
];
