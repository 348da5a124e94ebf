/** Time zone abbreviations such as JST. Intl knows few of them, so they come from the system's TZif files (RFC 8536), as in Go. */
import { readFileSync } from 'node:fs';

interface Period {
  readonly startMs: number;
  readonly offsetSeconds: number;
  readonly abbreviation: string;
}

const headerBytes = 44;
const typeBytes = 6;
const periodsByZone = new Map<string, readonly Period[]>();

function readHeader(file: Buffer) {
  const count = (index: number): number => file.readUInt32BE(20 + 4 * index);
  return {
    indicators: count(0) + count(1),
    leaps: count(2),
    transitions: count(3),
    types: count(4),
    characters: count(5),
  };
}

function parsePeriods(file: Buffer): Period[] {
  // The block with 64-bit times follows the one with 32-bit times.
  const old = readHeader(file);
  const block = file.subarray(
    headerBytes +
      5 * old.transitions +
      typeBytes * old.types +
      old.characters +
      8 * old.leaps +
      old.indicators,
  );
  const { transitions, types } = readHeader(block);
  const indexesAt = headerBytes + 8 * transitions;
  const typesAt = indexesAt + transitions;
  const period = (startMs: number, type: number): Period => {
    const at = typesAt + typeBytes * type;
    const nameAt = typesAt + typeBytes * types + block.readUInt8(at + 5);
    return {
      startMs,
      offsetSeconds: block.readInt32BE(at),
      abbreviation: block.toString('latin1', nameAt, block.indexOf(0, nameAt)),
    };
  };
  return [
    period(Number.NEGATIVE_INFINITY, 0),
    ...Array.from({ length: transitions }, (_, i) =>
      period(Number(block.readBigInt64BE(headerBytes + 8 * i)) * 1000, block.readUInt8(indexesAt + i)),
    ),
  ];
}

/** `zone` must be a name that Intl accepts. Returns undefined if the system has no data for it. */
export function systemZoneAbbreviation(
  zone: string,
  epochMs: number,
  offsetSeconds: number,
): string | undefined {
  if (!periodsByZone.has(zone)) {
    try {
      periodsByZone.set(zone, parsePeriods(readFileSync(`/usr/share/zoneinfo/${zone}`)));
    } catch {
      // tzdata is not installed.
      return undefined;
    }
  }
  // Matching the offset also covers times after the file's last transition.
  return periodsByZone
    .get(zone)
    ?.findLast((period) => period.startMs <= epochMs && period.offsetSeconds === offsetSeconds)?.abbreviation;
}
