// The script of the manual's pages, which follow the theme that was chosen in the console.
import { restoreTheme } from './theme.ts';

restoreTheme();
