/** The names of time zones, as Go's time.LoadLocation takes them. */

function knownZone(name: string): string | undefined {
  // Temporal also takes offsets and whole timestamps as zones.
  if (!/^[A-Za-z][\w/+-]*$/.test(name)) return undefined;
  try {
    return new Temporal.ZonedDateTime(0n, name).timeZoneId;
  } catch {
    return undefined;
  }
}

/**
 * The identifier for Temporal, in the database's own capitalization; undefined for an unknown name. `Local` is the
 * machine's zone, or UTC if that is unknown.
 */
export function timeZoneId(name: string): string | undefined {
  if (name === '' || name === 'UTC') return 'UTC';
  return name === 'Local' ? (knownZone(Temporal.Now.timeZoneId()) ?? 'UTC') : knownZone(name);
}
