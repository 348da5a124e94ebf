import { type CSSVariablesResolver, createTheme } from '@mantine/core';

const dialog = { closeButtonProps: { 'aria-label': 'Close' }, overlayProps: { backgroundOpacity: 0.35 } };

export const theme = createTheme({
  fontFamily: 'Inter, system-ui, sans-serif',
  fontFamilyMonospace: '"JetBrains Mono", ui-monospace, monospace',
  fontSizes: { xs: '0.75rem', sm: '0.8125rem', md: '0.875rem' },
  primaryColor: 'ember',
  primaryShade: 7,
  defaultRadius: 6,
  respectReducedMotion: true,
  colors: {
    ember: [
      '#fff7ed',
      '#ffedd5',
      '#fed7aa',
      '#fdba74',
      '#fb923c',
      '#f97316',
      '#ea580c',
      '#c2410c',
      '#9a3412',
      '#7c2d12',
    ],
    dark: [
      '#e9e9ec',
      '#c4c4cb',
      '#a3a3ad',
      '#8b8b96',
      '#393940',
      '#2c2c32',
      '#222227',
      '#19191d',
      '#111114',
      '#0b0b0d',
    ],
  },
  components: {
    Button: { defaultProps: { variant: 'default', fw: 500 } },
    ActionIcon: { defaultProps: { variant: 'subtle', color: 'gray' } },
    Modal: { defaultProps: dialog },
    Drawer: { defaultProps: { ...dialog, position: 'right', size: 680 } },
  },
});

// Mantine's defaults for these fall short of the WCAG AA contrast ratio.
const readable = {
  '--mantine-color-text': 'var(--text)',
  '--mantine-color-dimmed': 'var(--muted)',
  '--mantine-color-placeholder': 'var(--muted)',
  '--mantine-color-error': 'var(--bad)',
};

export const cssVariables: CSSVariablesResolver = () => ({ variables: {}, light: readable, dark: readable });
