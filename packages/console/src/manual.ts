// The script of the manual's pages, which follow the theme that was chosen in the console.
import { startSearch } from './manual-search.ts';
import { restoreTheme } from './theme.ts';

restoreTheme();
startSearch(document.querySelector('header input')!, document.querySelector('.results')!);

const contents = document.querySelector<HTMLElement>('.contents')!;
const menu = document.querySelector('header button')!;
menu.addEventListener('click', () => menu.setAttribute('aria-expanded', String(contents.classList.toggle('open'))));
contents.scrollTop = (contents.querySelector<HTMLElement>('[aria-current]')?.offsetTop ?? 0) - innerHeight / 2;
