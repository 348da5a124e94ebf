import { useLocalStorage } from '@mantine/hooks';
import { useSession } from '../../api/session.ts';

/** The name for a new silence. With access control, the server records the user as the author. */
export function useAuthor() {
  const [stored, remember] = useLocalStorage({
    key: 'torchring.author',
    defaultValue: '',
    getInitialValueInEffect: false,
  });
  const { enabled: isFixed, user } = useSession();
  return { name: isFixed ? (user ?? 'anonymous') : stored, isFixed, remember };
}
