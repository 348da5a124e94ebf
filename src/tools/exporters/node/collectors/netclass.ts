/** Properties of network interfaces. */
import { readdirSync } from 'node:fs';
import type { Collector } from '../collector.ts';
import { readNumber, readOptional } from '../files.ts';

const attributes = Object.entries({
  address_assign_type: 'addr_assign_type',
  carrier: 'carrier',
  carrier_changes_total: 'carrier_changes',
  carrier_up_changes_total: 'carrier_up_count',
  carrier_down_changes_total: 'carrier_down_count',
  device_id: 'dev_id',
  dormant: 'dormant',
  flags: 'flags',
  iface_id: 'ifindex',
  iface_link: 'iflink',
  iface_link_mode: 'link_mode',
  mtu_bytes: 'mtu',
  name_assign_type: 'name_assign_type',
  net_dev_group: 'netdev_group',
  protocol_type: 'type',
  transmit_queue_length: 'tx_queue_len',
});
const bytesPerMegabit = 125_000;

export const netclass: Collector = ({ sys, flags }) => {
  const isIgnored = flags.pattern('collector.netclass.ignored-devices');
  return (out) => {
    for (const device of readdirSync(`${sys}/class/net`)) {
      const path = `${sys}/class/net/${device}`;
      const operstate = isIgnored(device) ? undefined : readOptional(`${path}/operstate`);
      if (operstate === undefined) continue;
      out.set('node_network_up', 'Whether the operational state is "up".', Number(operstate === 'up'), {
        device,
      });
      const info: Record<string, string> = {
        device,
        operstate,
        adminstate: readNumber(`${path}/flags`) & 1 ? 'up' : 'down',
      };
      for (const file of ['address', 'broadcast', 'duplex', 'ifalias'])
        info[file] = readOptional(`${path}/${file}`) ?? '';
      out.set('node_network_info', 'Addresses and state of the interface.', 1, info);
      for (const [name, file] of attributes) {
        out.set(`node_network_${name}`, `Interface attribute ${file}.`, readNumber(`${path}/${file}`), {
          device,
        });
      }
      const speed = readNumber(`${path}/speed`);
      if (speed < 0 && flags.isOn('collector.netclass.ignore-invalid-speed')) continue;
      out.set('node_network_speed_bytes', 'Link speed per second.', speed * bytesPerMegabit, { device });
    }
  };
};
