export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'neutral';

// Mid-tones, which stand out on both the light and the dark background.
const seriesColors = [
  '#3b82f6',
  '#f97316',
  '#14b8a6',
  '#a855f7',
  '#e5a50a',
  '#ec4899',
  '#65a30d',
  '#06b6d4',
  '#ef4444',
  '#8b8fa3',
];
// Without red, amber and green, which show health.
const nodeColors = ['#4285f4', '#17b0b0', '#9d6cf0', '#e06bb5', '#64748b', '#5bc0f0', '#5753d0', '#a18a72'];

export const seriesColor = (index: number) =>
  seriesColors[index] ?? `hsl(${Math.round(index * 137.5) % 360} 60% 52%)`;
export const nodeColor = (index: number) => nodeColors[index % nodeColors.length] ?? 'gray';
