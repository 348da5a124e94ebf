/** Templates that use every method that templates can reach, and every verb and flag of `printf`. */
import assert from 'node:assert/strict';

const words = (text: string): string[] => text.trim().split(/\s+/);
const lines = (text: string): string[] => text.trim().split(/\s*\n\s*/);
const actions = (pipelines: readonly string[]): string[] => pipelines.map((each) => `{{ ${each} }}`);
const plain = (names: string): Record<string, string[]> =>
  Object.fromEntries(words(names).map((name) => [name, ['']]));

const units = words('0 -1 7 1000000 1e9 60e9 3600e9 25200e9 86400e9');

export const dateSteps: readonly string[] = [
  '0 1 3',
  '1 0 0',
  '0 1 0',
  '0 0 1',
  '0 0 -1',
  '-1 -13 -400',
  '0 6 0',
  '0 0 0',
];

export const layouts: readonly string[] = [
  'Mon Monday Jan January 1 01 2 02 _2 __2 002 06 2006 _2006 3 03 15 4 04 5 05 PM pm MST',
  'Z07 Z0700 Z07:00 Z070000 Z07:00:00 -07 -0700 -07:00 -070000 -07:00:00',
  '05.0 05.000 05,000000 05.000000000000 05.9 05.999 05,999999999 05.001 .99x',
  'Month Janet Mond Jan. MonJan 007 20060102150405 é',
];

/**
 * The arguments that each method is called with, by type. `$u` is another time. The test checks this list against the
 * symbols in the real programs.
 */
export const methods: Readonly<Record<string, Readonly<Record<string, string[]>>>> = {
  'time.Time': {
    ...plain(`Day GoString GobEncode Hour IsDST IsZero Local Location MarshalBinary MarshalJSON MarshalText Minute Month
      Nanosecond Second String UTC Unix UnixMicro UnixMilli UnixNano Weekday Year YearDay`),
    // These return several values, so they fail in every template.
    ...plain('Clock Date ISOWeek Zone ZoneBounds'),
    Add: [...units, '-90e9', '($u.Sub $u)', '"1h"', '1.5'],
    AddDate: [...dateSteps, '8000 0 0', '1 2'],
    After: ['$u', '1'],
    Before: ['$u'],
    Compare: ['$u'],
    Equal: ['$u'],
    Sub: ['$u'],
    In: ['$u.Location', '$u.UTC.Location', '$u.Local.Location', 'nil', '"UTC"'],
    Round: units,
    Truncate: units,
    Format: layouts.map((layout) => `"${layout}"`),
    AppendFormat: ['nil "2006"', '$u.MarshalText "15:04"'],
    AppendText: ['nil', '$u.MarshalText'],
    AppendBinary: ['nil'],
  },
  'time.Duration': {
    ...plain('Abs Hours Microseconds Milliseconds Minutes Nanoseconds Seconds String'),
    Round: units,
    Truncate: units,
  },
  'time.Month': plain('String'),
  'time.Weekday': plain('String'),
  'time.Location': plain('String'),
  'template.KV': {
    ...plain('Names SortedPairs String Values'),
    Remove: ['(stringSlice "a" "none")', 'stringSlice', '.GroupLabels.Names', 'nil', '"a"'],
  },
  'template.Pairs': plain('Names String Values'),
  'histogram.FloatHistogram': plain('String TestExpression UsesCustomBuckets'),
  'template.Alerts': plain('Firing Resolved'),
};

export const absentMethods: readonly string[] = [
  // These overwrite their receiver and print nothing.
  ...words('GobDecode UnmarshalBinary UnmarshalJSON UnmarshalText').map((name) => `time.Time.${name}`),
  // These are the internals of Prometheus' engine.
  ...words(`Add AllBucketIterator AllReverseBucketIterator Compact Copy CopyTo CopyToSchema DetectReset Div Equals Mul
    NegativeBucketIterator NegativeReverseBucketIterator PositiveBucketIterator PositiveReverseBucketIterator
    ReduceResolution Size Sub Validate ZeroBucket`).map((name) => `histogram.FloatHistogram.${name}`),
];

/** Each call prints its result and the result's type. */
export function methodCalls(type: string, receivers: readonly string[]): string[] {
  return receivers.flatMap((receiver) =>
    Object.entries(methods[type] ?? assert.fail(type)).flatMap(([name, calls]) =>
      calls.map((args) => `{{ $r := (${receiver}).${name} ${args} }}{{ $r }} {{ printf "%T" $r }}`),
    ),
  );
}

const flagSets = Array.from({ length: 32 }, (_, bits) =>
  [...'+-# 0'].filter((_, i) => (bits >> i) & 1).join(''),
);

/** For each value and verb, one template with every set of flags at several widths and precisions. */
export function printfCalls(values: readonly string[], verbs: string): string[] {
  const sizes = ['', '9', '.0', '.2', '12.5'];
  return values.flatMap((value) =>
    [...verbs].map((verb) => {
      const format = flagSets.flatMap((flags) => sizes.map((size) => `%${flags}${size}[1]${verb}`));
      return `{{ printf "${format.join('|')}" (${value}) }}`;
    }),
  );
}

/** `z` and `é` are no verbs, and `w` is one only for errors. */
export const verbs = 'vTtbcdoOqxXUeEfFgGswzé%';

/** Only a pointer, a map or a list has an address, which differs from run to run. */
export const scalars: readonly string[] = [
  ...words(`true 0 7 -42 233 10 128512 55296 1114112 9223372036854775807 -9223372036854775808
    0.0 -0.0 1.0 0.5 2.5 -1234.5678 0.000012345 999999.5 1e6 1e21 1.7976931348623157e308 5e-324 ""`),
  '"a b"',
  '"é😀`\\"\\t"',
  '"x\\n\\u200b"',
  'index "a" 0',
];

/** The syntax of formats, the built-in functions, and the functions that both programs have. `$t` is a time. */
export const common: readonly string[] = actions([
  ...words(String.raw`% %! %. %.f %5 %5. %-% %*d %-*d %0*d %.*f %*.*f %[2]d %[2]d%d %[2]*[1]d %[3].[2]*[1]f %.[2]d %[1]2d
    %[1].2d %[0]d %[9]d %[x]d %[]d %[1 %[2]%%d %[9]*d %d%d%d%d %1000001d %99999999999d %.99999999999d %.120f %.120e
    %.120g %.20x %.13x %.1x %2-d %[1]T%[1]v %\n`).flatMap((format) =>
    ['', '7', '-6 3', '5 2 1.23456', '"a" nil 1.5', '0.1', '2000000 1'].map(
      (args) => `printf "${format}" ${args}`,
    ),
  ),
  ...[...verbs].map((verb) => `printf "%${verb} %8${verb} %#${verb}" nil nil nil`),
  ...lines(String.raw`
    print
    print nil 1 2 "a" 1.5 true $t.Month $t.Month
    println 1 "a" nil
    html "<a href='x'>&\"\x00" 1 2
    js "<a>'\"\\=&\n\x7f é\u2028\u00a0😀"
    urlquery "a b+c/é~*'" 1
    len "é"
    len 1
    slice "abc"
    slice "abc" 1
    slice "abc" 2 1
    slice "abc" 0 1 2
    slice "abcdefg" $t.Month
    index "abc" 3
    eq (index "a" 0) 97
    and 1 0
    or 0 ""
    not $t
    not ($t.Sub $t)
    not $t.Weekday
    eq $t.Weekday 0
    eq $t.Weekday 1 2 3 4 5 6
    lt $t.Month 6
    ge $t.Unix 0
    gt ($t.Sub $u) 0
    eq $t.Month $t.Weekday
    eq $t.Weekday "Sunday"
    eq $t.Weekday.String "Sunday"
    eq $t.Month 1.0
    eq $t.UTC $t.UTC
    ne $t.UTC $u.UTC
    eq $t.Location $t.Location
    eq $t nil
    eq $t 1
    lt $t $u
    eq 1 nil
    lt true false
    le "a" "é"
    toUpper $t.Month
    humanizeDuration ($t.Sub $u)
    humanizeDuration $t.Unix
    humanizeDuration $t.Day
    humanizeDuration "1e3"
    humanizeDuration -0.0
    reReplaceAll "(a)|b*" "[$1]" "abc"
    reReplaceAll ".*" "x" "abc"
    reReplaceAll "" "-" "a😀é"
    reReplaceAll "(?P<n>a)(x)?" "$n-$2-$3-$1x-$-$$" "bab"
    match "^é.$" "é😀"
    0x1p-2
    1_000.5
    0o17
    'é'`),
  ...[
    'oven.bakery.example',
    "it's o'CLOCK a_b a-b a:b a..b a.:b a.1b 1a a1b 'a ’b a’b a·b a,b (a) é.a",
    'ßa ǆa ǅa Ǆa ﬁn ŉa ᾳ ᾼ İx ıx ΑΣ ΑΣΑ ΑΣ.Α Σ ასო 日a กa אa e\\u0301a a\\u00adb ªb ⓐb 𐐨𐐀',
  ].flatMap((text) => ['title', 'toUpper', 'toLower'].map((name) => `${name} "${text}"`)),
]);

/** Whether each character ends a word, and how it is converted. Other blocks still grow with each version of Unicode. */
export const everyCharacter: readonly string[] = [0x00, 0x01, 0x02, 0x03, 0x04, 0x05, 0x10, 0x1e, 0x1f, 0x21]
  .map((block) => {
    const codes = Array.from({ length: 0x100 }, (_, i) => (0x100 * block + i).toString(16).padStart(4, '0'));
    return codes.map((code) => `a\\u${code}b \\u${code}b`).join(' ');
  })
  .flatMap((text) => actions([`title "${text}"`, `toUpper "${text}"`, `toLower "${text}"`]));
