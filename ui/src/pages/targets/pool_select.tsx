import { NativeSelect } from '@mantine/core';
import { useApi } from '../../api/hooks.ts';
import { useParam } from '../../lib/url_state.ts';

export function PoolSelect() {
  const [pool, setPool] = useParam('pool');
  const pools = useApi<{ scrapePools: string[] }>('scrape_pools').data?.data.scrapePools ?? [];
  const options = [...new Set(['', ...pools, pool])].map((value) => ({
    value,
    label: value || 'All scrape pools',
  }));
  return (
    <NativeSelect
      aria-label="Scrape pool"
      maw={260}
      data={options}
      value={pool}
      onChange={(event) => setPool(event.target.value)}
    />
  );
}
