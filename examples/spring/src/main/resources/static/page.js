// The application chooses the node, and adds the login.
export const client = new globalThis.StompJs.Client({
  brokerURL: `${location.origin.replace('http', 'ws')}/stomp`,
  reconnectDelay: 1000,
  connectionTimeout: 5000,
  discardWebsocketOnCommFailure: true,
  heartbeatStrategy: 'worker', // browsers slow down the timers of a hidden tab
  onStompError: ({ headers }) => console.error(headers.message),
});

export function show(text) {
  const item = document.createElement('li');
  item.textContent = text;
  document.querySelector('#orders').append(item);
}
