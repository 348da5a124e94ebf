import { createTheme, type GrafanaTheme2 } from '@grafana/data';
import { useComputedColorScheme } from '@mantine/core';
import { seriesColor } from '../../lib/colors.ts';

const themes = new Map<string, GrafanaTheme2>();

/** Grafana's named colors with this UI's series palette. A text that is no color becomes gray. */
function themeFor(mode: 'light' | 'dark'): GrafanaTheme2 {
  const palette = Array.from({ length: 50 }, (_, index) => seriesColor(index));
  const theme = createTheme({ colors: { mode }, visualization: { palette } });
  const { getColorByName } = theme.visualization;
  theme.visualization.getColorByName = (name) => {
    const color = String(getColorByName(String(name ?? '')));
    return /^(#[\da-f]{3,8}|(rgb|hsl)a?\([\d\s.,%/]+\))$/i.test(color) && CSS.supports('color', color)
      ? color
      : '#808080';
  };
  return theme;
}

export function useTheme(): GrafanaTheme2 {
  const mode = useComputedColorScheme('light', { getInitialValueInEffect: false });
  const theme = themes.get(mode) ?? themeFor(mode);
  themes.set(mode, theme);
  return theme;
}

export const faded = (color: string, percent: number) =>
  `color-mix(in srgb, ${color} ${Math.min(100, Math.max(0, percent))}%, transparent)`;
