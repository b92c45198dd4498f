import { connect } from 'lockstep/client';

const room = '/topic/room.lobby';
const [status, list, form, button] = ['[role=status]', 'ol', 'form', 'button'].map((css) =>
  document.querySelector(css),
);

// The browser lays out the list after each change, so lines are added in batches.
const batch = document.createDocumentFragment();
function show(text) {
  if (!batch.hasChildNodes()) setTimeout(() => list.append(batch), 100);
  batch.appendChild(document.createElement('li')).textContent = text;
}

// Other programs can send anything to the room, and an error here would end the loop below on every page.
function describe(message) {
  try {
    const { author, text } = message.json();
    return `${author}: ${text}`;
  } catch {
    return message.text();
  }
}

let client;

// Without a connection, `send` waits for the next one.
form.addEventListener('submit', (event) => {
  event.preventDefault();
  const { author, text } = form.elements;
  client.send(room, { author: author.value, text: text.value }).catch((error) => show(`Not sent: ${error.message}`));
  text.value = '';
});

try {
  client = await connect(await (await fetch('/broker')).text(), {
    onConnected: (node) => (status.textContent = `connected to ${node}`),
    onDisconnected: () => (status.textContent = 'reconnecting'),
  });
  button.disabled = false;

  // The history, then new messages: each once and in order, also through a fail-over.
  for await (const message of await client.read(room, { from: 'first', prefetch: 1000 })) {
    if (message.gap) show('Some messages are no longer stored.');
    show(describe(message));
  }
} catch (error) {
  // A lasting refusal, such as a wrong passcode or a missing permission.
  button.disabled = true;
  await client?.close();
  status.textContent = `stopped: ${error.message}`;
}
