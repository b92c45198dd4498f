import { client, show } from './page.js';

const unconfirmed = new Map(); // messages by duplicate-id, in the order in which they were sent

function send({ destination, body, id }) {
  client.publish({ destination, body, headers: { 'duplicate-id': id, receipt: id } });
}

/** Resolves when the message's RECEIPT arrives. The broker stores one message per duplicate-id. */
function sendOnce(destination, body) {
  return new Promise((resolve) => {
    const message = { destination, body, id: crypto.randomUUID(), resolve }; // needs HTTPS or localhost
    unconfirmed.set(message.id, message);
    if (client.connected) send(message);
  });
}

// After each reconnect, repeat what has no RECEIPT.
client.onConnect = () => {
  for (const message of unconfirmed.values()) send(message);
};
client.onUnhandledReceipt = ({ headers }) => {
  unconfirmed.get(headers['receipt-id'])?.resolve();
  unconfirmed.delete(headers['receipt-id']);
};
client.activate();

document.forms[0].addEventListener('submit', (event) => {
  event.preventDefault();
  const order = event.target.elements.order.value;
  event.target.reset();
  void sendOnce('/queue/orders', order).then(() => show(`stored ${order}`));
});
