import { connect } from 'lockstep/client';

const room = '/topic/room.lobby';
const [status, list, form, button] = ['[role=status]', 'ol', 'form', 'button'].map((css) =>
  document.querySelector(css),
);
const show = (text) => (list.appendChild(document.createElement('li')).textContent = text);

const client = await connect(await (await fetch('/broker')).text(), {
  onConnected: (node) => (status.textContent = `connected to ${node}`),
  onDisconnected: () => (status.textContent = 'reconnecting'),
});

// Without a connection, `send` waits for the next one.
form.addEventListener('submit', (event) => {
  event.preventDefault();
  const { author, text } = form.elements;
  client.send(room, { author: author.value, text: text.value }).catch((error) => show(`Not sent: ${error.message}`));
  text.value = '';
});
button.disabled = false;

// The history, then new messages: each once and in order, also through a fail-over.
for await (const message of await client.read(room, { from: 'first' })) {
  if (message.gap) show('Some messages are no longer stored.');
  const { author, text } = message.json();
  show(`${author}: ${text}`);
}
