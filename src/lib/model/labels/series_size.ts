/** The limits of one series, wherever its labels come from. */

export const labelsMax = 4096;
/** The characters of all names and values together. */
export const seriesLengthMax: number = 1 << 20;

export const tooManyLabels: string = `a series has more than ${labelsMax} labels`;
export const tooLongLabels: string = `the labels of a series have more than ${seriesLengthMax} characters`;

/** `flat` is name, value, name, value... */
export function labelsLength(flat: readonly string[]): number {
  let length = 0;
  for (const text of flat) length += text.length;
  return length;
}

/** Joins the values of these labels. Once the result is too long for a series, further values are left out. */
export function joinedValues(
  labels: { get(name: string): string },
  names: readonly string[],
  separator: string,
): string {
  if (names.length === 1) return labels.get(names[0] as string);
  const values: string[] = [];
  for (let at = 0, length = -separator.length; at < names.length && length <= seriesLengthMax; at++) {
    const value = labels.get(names[at] as string);
    values.push(value);
    length += separator.length + value.length;
  }
  return values.join(separator);
}

/** The limit that the labels exceed, if any. */
export function seriesSizeFault(flat: readonly string[]): string | undefined {
  if (flat.length > 2 * labelsMax) return tooManyLabels;
  return labelsLength(flat) > seriesLengthMax ? tooLongLabels : undefined;
}
