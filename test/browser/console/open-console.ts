import axe from 'axe-core';
import type { AxeResults } from 'axe-core';
import { chromium } from 'playwright-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';

import type { ProcessNode } from '../../harness/process-cluster.ts';
import { until } from '../../harness/until.ts';
import { chromiumProgram } from '../chromium.ts';

const triesMax = 5;
/** This limit only turns a hang into a failure. On a busy machine, elections take long. */
const hungMs = 120_000;

export const looks = {
  'wide, light': { colorScheme: 'light' },
  'phone, dark': { colorScheme: 'dark', viewport: { width: 390, height: 844 } },
} as const;

export async function startBrowser(): Promise<Browser> {
  // tap puts its own loader into NODE_OPTIONS, which is not for the browser.
  const env = { ...process.env, NODE_OPTIONS: '' };
  // Chromium cannot use its sandbox as root.
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  return chromium.launch({ executablePath: chromiumProgram, args, env });
}

/** The console in a page of its own, with the errors that the browser reports. */
export class OpenConsole {
  readonly page: Page;
  /** Errors and warnings in the browser's own console, also about refused requests. */
  readonly browserErrors: string[] = [];
  readonly #url: string;

  private constructor(page: Page, url: string) {
    this.page = page;
    this.#url = url;
    page.setDefaultTimeout(hungMs);
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) this.browserErrors.push(message.text());
    });
    page.on('pageerror', (error) => this.browserErrors.push(error.stack ?? error.message));
  }

  static async at(
    browser: Browser,
    node: Pick<ProcessNode, 'adminPort'>,
    options: BrowserContextOptions = {},
  ): Promise<OpenConsole> {
    return OpenConsole.atUrl(browser, `http://127.0.0.1:${node.adminPort}/`, options);
  }

  static async atUrl(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<OpenConsole> {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
    const opened = new OpenConsole(await context.newPage(), url);
    await opened.go('');
    return opened;
  }

  /** Opens a page like `queues` or `queue/orders`. Resolves when it shows its title. */
  async go(place: string, host?: string): Promise<void> {
    await this.page.goto(`${this.#url}${host === undefined ? '' : `?host=${host}`}#/${place}`);
    await this.page.locator('h1').waitFor();
  }

  /** Fills in the login page. Resolves when the console has loaded. */
  async logIn(user: string, passcode: string): Promise<void> {
    await this.page.getByLabel('User').fill(user);
    await this.page.getByLabel('Passcode').fill(passcode);
    await this.press('Log in');
    await this.page.getByRole('navigation').waitFor();
  }

  /** Presses the button with this name, in the dialog if one is open. */
  async press(name: string | RegExp): Promise<void> {
    await this.page.getByRole('button', { name, exact: true }).click();
  }

  /** Confirms the open dialog. Returns its warning, and the message about the result. */
  async confirm(action: string): Promise<{ readonly warned: string; readonly told: string }> {
    const dialog = this.page.getByRole('dialog');
    // The button is disabled until the dialog shows the effect.
    await dialog.getByRole('button', { name: action, exact: true, disabled: false }).waitFor();
    const warned = await dialog.innerText();
    for (let tries = 1; ; tries++) {
      await dialog.getByRole('button', { name: action, exact: true }).click();
      const refusal = await until('an answer', async () => {
        const [said] = await dialog.getByRole('alert').allTextContents();
        return said === undefined ? 'none' : said || null;
      });
      if (refusal === 'none') break;
      // During an election, the node refuses the action, and an operator would repeat it.
      if (tries === triesMax) throw new Error(`${action}: ${refusal}`);
    }
    const told = await this.page.locator('.notices p').last().innerText();
    return { warned, told };
  }

  /** Returns the violations of WCAG 2.2 AA that axe finds, one line each. */
  async accessibilityProblems(): Promise<readonly string[]> {
    if (await this.page.evaluate('typeof axe === "undefined"')) await this.page.evaluate(axe.source);
    const tags = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'];
    const { violations } = (await this.page.evaluate(`axe.run({ runOnly: ${JSON.stringify(tags)} })`)) as AxeResults;
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`),
    );
  }

  /** Returns by how many pixels the page is wider than the window. */
  async overflow(): Promise<number> {
    return Math.max(0, Number(await this.page.evaluate('document.documentElement.scrollWidth - innerWidth')));
  }

  /** Returns the texts of table cells that are cut off. The list of messages shows only the beginning of each body. */
  async cutTexts(): Promise<readonly string[]> {
    return this.page.evaluate(`[...document.querySelectorAll('td')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth + 1 && !cell.matches('.messages .wide'))
      .map((cell) => cell.textContent)`);
  }

  async close(): Promise<void> {
    await this.page.context().close();
  }
}
