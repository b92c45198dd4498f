/** Generated from the schema of the configuration by `pnpm run docs`; do not edit by hand. */
export interface CreateBrokerOptions {
  /**
   * Id of the logical broker, the same on all its nodes.
   *
   * Allowed: 1 to 64 of the characters A-Z a-z 0-9 '.' '_' '-'.
   *
   * Default: `lockstep`.
   */
  broker?: string | number;
  /**
   * Id of this node, unique in its logical broker.
   *
   * Allowed: 1 to 64 of the characters A-Z a-z 0-9 '.' '_' '-'.
   *
   * Default: `a`.
   */
  node?: string | number;
  /**
   * Data directory, with the journal. The node locks it while it runs. No other broker or node can use it later.
   *
   * Allowed: a path, absolute or relative to the working directory.
   *
   * Default: a temporary directory, which is deleted with the broker.
   */
  data?: string;
  /**
   * Addresses where clients connect.
   *
   * Default: free ports of 127.0.0.1, the first for STOMP over TCP, the second over WebSocket.
   */
  listeners?: {
    /**
     * Address for STOMP over TCP; without a host, on loopback. Each listener has exactly one of the keys `stomp`, `stomps`, `ws` and `wss`.
     *
     * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
     */
    stomp?: string | number;
    /**
     * Address for STOMP over TLS, usually port 61612.
     *
     * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
     */
    stomps?: string | number;
    /**
     * Address for STOMP over WebSocket.
     *
     * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
     */
    ws?: string | number;
    /**
     * Address for STOMP over WebSocket and TLS, usually port 61615.
     *
     * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
     */
    wss?: string | number;
    /**
     * Address that clients get for fail-over, in the header `failover` of CONNECTED. Set it if clients connect through a proxy or NAT. Default: the listener's own address. If that is a wildcard, the host is this node's name in `cluster.members`, or the name of the machine if there is only an IP address.
     *
     * Allowed: HOST:PORT, such as 127.0.0.1:61619, with a port from 1 to 65535.
     */
    advertise?: string;
    /**
     * Accept clients without a login. Required beyond loopback if there are no `users`. If there are, a client without a login belongs to the group `anonymous` only.
     *
     * Default: `false`.
     */
    anonymous?: boolean;
    /**
     * Require a PROXY protocol header (version 1 or 2) at the start of each connection, so that the log shows the addresses of clients behind a proxy such as HAProxy. The node trusts every sender of this header: make the port reachable for the proxy only.
     *
     * Default: `false`.
     */
    proxyProtocol?: boolean;
    /**
     * For `stomps` and `wss`: whether clients can or must present a certificate signed by `tls.ca`. A client with a certificate and no passcode logs in as the user that the certificate names: see docs/operate/security.md.
     *
     * Allowed: one of none, optional, required.
     *
     * Default: `none`.
     */
    clientCertificates?: 'none' | 'optional' | 'required';
    /**
     * For `ws` and `wss`: origins of the web pages that can connect. Programs other than browsers send no origin and are not checked. Default: all if a login is required, otherwise only pages from this machine.
     *
     * Allowed: a list, such as ['https://app.example'].
     *
     * Items: Allowed: an origin, such as https://app.example or http://localhost:8080, or * for all.
     */
    origins?: string[];
  }[];
  /**
   * The admin API and the console: an address, or a map.
   *
   * Default: none.
   */
  admin?:
    | string
    | number
    | {
        /**
         * Address of the admin API and the console.
         *
         * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
         */
        listen: string | number;
        /**
         * Serve HTTPS instead of HTTP, with the certificate in `tls`.
         *
         * Default: `false`.
         */
        tls?: boolean;
        /**
         * Accept requests without a login, even if there are `users`. Required beyond loopback if there are none.
         *
         * Default: `false`.
         */
        anonymous?: boolean;
        /**
         * Reverse proxies in front of the admin port. The node trusts their `X-Forwarded-For`, `X-Forwarded-Host` and `X-Forwarded-Proto`, so the log and the delay after wrong passcodes use the address of the client. Default: none.
         *
         * Allowed: a list, such as [10.0.0.5, 192.168.7.0/24].
         *
         * Default: `[]`.
         *
         * Items: Allowed: an IP address or range, such as 10.0.0.5 or 192.168.7.0/24.
         */
        trustedProxies?: string[];
        /**
         * Host names that requests can use if no login is required. IP addresses, `localhost` and the names of this node are always accepted. Default: no others on loopback, any elsewhere.
         *
         * Allowed: a list, such as [broker.example].
         *
         * Items: Allowed: a host name, such as broker.example.
         */
        hosts?: (string | number)[];
      };
  /**
   * Certificate for the listeners `stomps` and `wss`, and for `admin` with `tls: true`. SIGHUP reloads it.
   */
  tls?: {
    /**
     * PEM file with the certificate and any intermediate certificates.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    cert: string;
    /**
     * PEM file with the private key of `cert`.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    key: string;
    /**
     * PEM file with the certificate authorities for clients' certificates. No others are trusted.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    ca?: string;
  };
  /**
   * Users that can log in. Without `users`, any login is accepted. Those in the file of a node are added to the broker's, and override users of the same name: see docs/operate/settings.md.
   *
   * Allowed: a list, such as [{ name: ann, password: "scrypt$…" }].
   */
  users?: {
    /**
     * Name of the user, which clients send as `login`.
     *
     * Allowed: 1 to 255 characters, without control characters.
     */
    name: string;
    /**
     * Hash of the password, which clients send as `passcode`. Without it, the user can log in with a certificate only. A hash of RabbitMQ is accepted, too: see docs/operate/security.md.
     *
     * Allowed: a hash printed by `lockstep passwd USER`: scrypt$….
     */
    password?: string;
    /**
     * Groups of the user. `permissions` are given to groups.
     *
     * Allowed: a list, such as [ops, shop].
     *
     * Default: `[]`.
     *
     * Items: Allowed: 1 to 255 characters, without control characters.
     */
    groups?: string[];
    /**
     * Let other logical brokers log in as this user for their links. They can send to all destinations and receive from all: see docs/operate/networks.md.
     *
     * Default: `false`.
     */
    link?: boolean;
  }[];
  /**
   * Users of an LDAP directory or Active Directory log in with their passwords: see docs/operate/company-logins.md.
   */
  ldap?: {
    /**
     * Servers of the directory. The node asks the first one that works.
     *
     * Allowed: a list, such as [ldaps://dc1.example.com, ldaps://dc2.example.com].
     *
     * Items: Allowed: ldaps://HOST[:PORT] or ldap://HOST[:PORT].
     */
    servers: string[];
    /**
     * Encrypt connections to `ldap://` servers with StartTLS. Default: `true`, except on loopback without `ca`.
     */
    startTls?: boolean;
    /**
     * PEM file with the certificate authorities for the servers' certificates. Default: those of Node.js.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    ca?: string;
    /**
     * Account that searches for users and groups. If it contains `{name}`, each user searches with their own password. Default: anonymous searches.
     *
     * Allowed: a distinguished name, or for Active Directory USER@DOMAIN.
     */
    bindDn?: string;
    /**
     * Password of `bindDn`.
     *
     * Allowed: text, in quotes if it looks like a number.
     */
    passcode?:
      | string
      | {
          secret: string;
        };
    /**
     * Entry below which the users are.
     *
     * Allowed: a distinguished name, such as ou=people,dc=example,dc=com.
     */
    userBase: string;
    /**
     * Attribute with the name that clients send as `login`. For Active Directory: `sAMAccountName` or `userPrincipalName`.
     *
     * Allowed: the name of an attribute.
     *
     * Default: `uid`.
     */
    userAttribute?: string;
    /**
     * Only users that match this filter can log in.
     *
     * Allowed: one search filter in parentheses, such as (objectClass=person), with parentheses and backslashes in values escaped as in RFC 4515.
     *
     * Default: `(objectClass=*)`.
     */
    userFilter?: string;
    /**
     * Entry below which the groups are. Default: users have no groups.
     *
     * Allowed: a distinguished name, such as ou=people,dc=example,dc=com.
     */
    groupBase?: string;
    /**
     * Finds the groups of a user. `{dn}` stands for the user's entry, and `{name}` for the name.
     *
     * Allowed: one search filter in parentheses, such as (objectClass=person), with parentheses and backslashes in values escaped as in RFC 4515.
     *
     * Default: `(|(member={dn})(uniqueMember={dn})(memberUid={name}))`.
     */
    groupFilter?: string;
    /**
     * Attribute with the name of a group, as `permissions` use it.
     *
     * Allowed: the name of an attribute.
     *
     * Default: `cn`.
     */
    groupAttribute?: string;
    /**
     * How long one server can take for a login before the node asks the next.
     *
     * Allowed: a time of at least 10ms, such as 5s, or a number of milliseconds.
     *
     * Default: `2s`.
     */
    timeout?: string | number;
    /**
     * How long the node accepts a correct password again, with the same groups, without asking the directory.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means no cache.
     *
     * Default: `5m`.
     */
    cache?: string | number;
  };
  /**
   * Clients log in with a token (JWT) of an OpenID Connect or OAuth 2.0 issuer: see docs/operate/company-logins.md.
   */
  oidc?: {
    /**
     * The issuer, exactly as in the claim `iss` of its tokens. Without `keysUrl` or `keysFile`, it must be a URL with https://, or with http:// on loopback.
     *
     * Allowed: text.
     */
    issuer: string;
    /**
     * The name of this broker at the issuer. The claim `aud` must contain it.
     *
     * Allowed: text.
     */
    audience: string;
    /**
     * Address of the issuer's public keys (JWKS). Default: `jwks_uri` of its `/.well-known/openid-configuration`.
     *
     * Allowed: a URL with https://, or with http:// on loopback.
     */
    keysUrl?: string;
    /**
     * File with the issuer's public keys, instead of `keysUrl`: JWKS, or public keys and certificates in PEM. The node reads it again as often as it would fetch the keys.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    keysFile?: string;
    /**
     * PEM file with the certificate authorities for the issuer's certificate. Default: those of Node.js.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    ca?: string;
    /**
     * Claim with the name of the user. Choose one that users cannot change themselves.
     *
     * Allowed: the name of a claim.
     *
     * Default: `sub`.
     */
    nameClaim?: string;
    /**
     * Claim with the groups of the user: a list, or one group. `scope` and `scp` are split at blanks.
     *
     * Allowed: the name of a claim, or a path such as realm_access.roles.
     *
     * Default: `groups`.
     */
    groupsClaim?: string;
    /**
     * How long the issuer can take to send its keys.
     *
     * Allowed: a time of at least 10ms, such as 5s, or a number of milliseconds.
     *
     * Default: `2s`.
     */
    timeout?: string | number;
    /**
     * How long the node uses the issuer's keys without fetching them again.
     *
     * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
     *
     * Default: `5m`.
     */
    cache?: string | number;
  };
  /**
   * Permissions of user groups. The first entry that matches a destination applies; a destination without a matching entry is closed to everybody. Without `permissions`, every user can do everything. Keep them in the settings of the broker: see docs/operate/settings.md.
   *
   * Allowed: a list, such as [{ match: /queue/orders.>, read: [ops], write: [ops, shop] }].
   */
  permissions?: {
    /**
     * The destinations to which this entry applies. The level `{user}` stands for the client's name, as in `/topic/user.{user}.>`: see docs/operate/security.md.
     *
     * Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    match: string;
    /**
     * Groups that can SUBSCRIBE. `*` means every client, in all these lists.
     *
     * Allowed: a list, such as [ops, shop].
     *
     * Default: `[]`.
     *
     * Items: Allowed: 1 to 255 characters, without control characters.
     */
    read?: string[];
    /**
     * Groups that can SEND.
     *
     * Allowed: a list, such as [ops, shop].
     *
     * Default: `[]`.
     *
     * Items: Allowed: 1 to 255 characters, without control characters.
     */
    write?: string[];
    /**
     * Groups whose SEND or SUBSCRIBE can create a queue. They need `write` or `read` as well. Default: all groups with that permission.
     *
     * Allowed: a list, such as [ops, shop].
     *
     * Items: Allowed: 1 to 255 characters, without control characters.
     */
    create?: string[];
    /**
     * Groups that can purge, move, pause and delete through the admin port. With `match: '>'`, they can also manage the members, links and connections of the broker.
     *
     * Allowed: a list, such as [ops, shop].
     *
     * Default: `[]`.
     *
     * Items: Allowed: 1 to 255 characters, without control characters.
     */
    admin?: string[];
  }[];
  /**
   * Virtual hosts that clients can request with the header `host` of CONNECT. A CONNECT without this header is accepted. Default: any.
   *
   * Allowed: a list, such as [broker.example].
   *
   * Items: Allowed: a name, as in the header `host` of CONNECT.
   */
  hosts?: (string | number)[];
  /**
   * Policies of destinations. The first entry that matches a destination applies. Missing keys, and destinations without a matching entry, have the defaults. `lockstep queues NAME` shows the policy of a queue: see docs/operate/queue-admin.md#which-policy-applies. Keep them in the settings of the broker: see docs/operate/settings.md.
   *
   * Allowed: a list, such as [{ match: /queue/orders.>, maxDeliveries: 10, deadLetter: individual }].
   */
  destinations?: {
    /**
     * The destinations to which this entry applies.
     *
     * Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    match: string;
    /**
     * Number of counted deliveries after which a message becomes a dead letter. A delivery counts if the message is rejected with NACK, or if it is the oldest unacknowledged message of a lost connection. A SUBSCRIBE can set another limit with `max-deliveries`.
     *
     * Allowed: a whole number; 0 means no limit.
     *
     * Default: `6`.
     */
    maxDeliveries?: string | number;
    /**
     * Whether a lost connection counts a delivery, so that a message that crashes its consumers becomes a dead letter. Lost connections never destroy a message: one that cannot become a dead letter stays in its queue.
     *
     * Default: `true`.
     */
    countLostConnections?: boolean;
    /**
     * What happens to dead letters. `shared`: all go to `deadLetterQueue`. `individual`: those of the queue NAME go to `/queue/DLQ.NAME`. `none`: they are dropped. A dead letter is never moved again automatically.
     *
     * Allowed: one of shared, individual, none.
     *
     * Default: `shared`.
     */
    deadLetter?: 'shared' | 'individual' | 'none';
    /**
     * The dead letter queue for `deadLetter: shared`.
     *
     * Allowed: a queue: /queue/NAME, or only NAME.
     *
     * Default: `/queue/ActiveMQ.DLQ`.
     */
    deadLetterQueue?: string;
    /**
     * Delay before a returned message is delivered again. A NACK or SUBSCRIBE can set another delay.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means no delay.
     *
     * Default: `0`.
     */
    redeliveryDelay?: string | number;
    /**
     * Factor by which `redeliveryDelay` grows with each redelivery.
     *
     * Allowed: a number from 1 to 100, such as 2 or 1.5.
     *
     * Default: `1`.
     */
    redeliveryBackoff?: string | number;
    /**
     * Maximum delay before a redelivery.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means no limit.
     *
     * Default: `3600000`.
     */
    redeliveryDelayMax?: string | number;
    /**
     * Maximum time to live of messages. A SEND can set a shorter one with `ttl` or `expires`.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means no limit.
     *
     * Default: `0`.
     */
    timeToLive?: string | number;
    /**
     * What happens to expired messages: they become dead letters, or are dropped (`discard`). With `asked`, only those sent with `persistent:true` become dead letters.
     *
     * Allowed: one of asked, dead-letter, discard.
     *
     * Default: `asked`.
     */
    expired?: 'asked' | 'dead-letter' | 'discard';
    /**
     * Maximum number of messages in a queue. Beyond it, `whenFull` applies.
     *
     * Allowed: a whole number; 0 means no limit.
     *
     * Default: `0`.
     */
    maxMessages?: string | number;
    /**
     * Maximum size of the messages in a queue, headers and bodies. Beyond it, `whenFull` applies.
     *
     * Allowed: a size, such as 64MiB, or a number of bytes; 0 means no limit.
     *
     * Default: `0`.
     */
    maxBytes?: string | number;
    /**
     * What happens when a SEND exceeds the limits of a queue. `wait`: it waits for up to `limits.sendWait`, then the client gets an ERROR. `reject`: the client gets an ERROR at once. `drop-oldest`, `dead-letter`: the oldest messages are dropped or become dead letters. See docs/clients/flow-control.md.
     *
     * Allowed: one of wait, reject, drop-oldest, dead-letter.
     *
     * Default: `wait`.
     */
    whenFull?: 'wait' | 'reject' | 'drop-oldest' | 'dead-letter';
    /**
     * How long a durable subscription or a queue of a virtual topic can be unused before it is deleted with its messages. After an outage of a minute or more, the time starts again.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means never.
     *
     * Default: `0`.
     */
    deleteIdle?: string | number;
    /**
     * For topics: how many of the last messages are retained for subscribers with `activemq.retroactive:true`.
     *
     * Allowed: a whole number; 0 means none.
     *
     * Default: `0`.
     */
    retain?: string | number;
    /**
     * For topics: what happens to a subscriber whose backlog exceeds `limits.topicBacklogBytes`. It is disconnected with an ERROR, or misses the oldest or the newest messages.
     *
     * Allowed: one of disconnect, drop-oldest, drop-newest.
     *
     * Default: `disconnect`.
     */
    slowSubscriber?: 'disconnect' | 'drop-oldest' | 'drop-newest';
    /**
     * For topics: let several subscribers use a durable subscription at the same time and share its messages. With `false`, only the first one can use it, and the others get an ERROR.
     *
     * Default: `false`.
     */
    sharedSubscriptions?: boolean;
    /**
     * The queue that `match` names receives each message of these topics once, also without consumers. This key applies even if an earlier entry matches the queue.
     *
     * Allowed: a list, such as [/topic/orders.>].
     *
     * Items: Allowed: a topic or a pattern, such as /topic/orders or /topic/orders.>, with > only at the end; advisories are not stored.
     */
    topics?: string[];
    /**
     * With `topics`: the queue collects only the messages that this selects.
     *
     * Allowed: a selector, such as `region = 'eu'`.
     */
    selector?: string;
  }[];
  /**
   * Detection of duplicates. If a SEND has the same `duplicate-id` as an earlier one to the same destination, it gets its RECEIPT and has no other effect. The values of the master apply.
   */
  duplicates?: {
    /**
     * How many ids the broker remembers, for all queues together. The oldest are forgotten first. Each uses about 200 bytes of memory.
     *
     * Allowed: a whole number; 0 means no detection.
     *
     * Default: `100000`.
     */
    ids?: string | number;
    /**
     * How long the broker remembers an id. The time of an outage does not count.
     *
     * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
     *
     * Default: `600000`.
     */
    age?: string | number;
  };
  /**
   * Links to other logical brokers: see docs/operate/networks.md. The master opens them. Keep them in the settings of the broker: see docs/operate/settings.md.
   *
   * Allowed: a list, such as [{ name: lyon, uri: "failover:(tcp://lyon-a:61613,tcp://lyon-b:61613)", duplex: true }].
   */
  links?: {
    /**
     * Name of the link, also in commands, logs and metrics. If you change it, messages in transfer wait for a link with the old name, or until you release them with `lockstep links release`.
     *
     * Allowed: 1 to 64 of the characters A-Z a-z 0-9 '.' '_' '-'.
     */
    name: string | number;
    /**
     * Type of the other broker. `activemq` reports its consumers, so messages go there only on demand. `stomp` is RabbitMQ or any other STOMP broker; only destinations named in `include`, `static` and `drain` pass. With both, messages can arrive twice after a failure: see docs/operate/networks.md.
     *
     * Allowed: one of lockstep, activemq, stomp.
     *
     * Default: `lockstep`.
     */
    peer?: 'lockstep' | 'activemq' | 'stomp';
    /**
     * URI of the other broker, with one or more of its nodes. The master of this broker connects to it.
     *
     * Allowed: tcp://HOST:PORT (or ssl://, ws://, wss://), or failover:(tcp://HOST:PORT,tcp://HOST:PORT).
     */
    uri: string;
    /**
     * Transfer messages in both directions, so that the other broker needs no link of its own. With `false`, they only go from here to there. With `peer: stomp`, queue messages come here while a consumer here or beyond wants them, and go there at other times.
     *
     * Default: `false`.
     */
    duplex?: boolean;
    /**
     * Destinations whose messages can pass. Replies to temporary destinations always pass. Default: all.
     *
     * Allowed: a list, such as [/queue/>, /topic/>].
     *
     * Default: `[]`.
     *
     * Items: Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    include?: string[];
    /**
     * Destinations whose messages cannot pass, even if `include` matches them.
     *
     * Allowed: a list, such as [/queue/>, /topic/>].
     *
     * Default: `[]`.
     *
     * Items: Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    exclude?: string[];
    /**
     * Queues whose messages go to the other broker even without known consumers there, if no reachable consumer has capacity.
     *
     * Allowed: a list, such as [/queue/>, /topic/>].
     *
     * Default: `[]`.
     *
     * Items: Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    static?: string[];
    /**
     * Queues of the other broker (`peer: stomp` or `activemq`) whose messages all come here, even without consumers here. Use it to move from that broker to this one: see docs/operate/networks.md. None of these messages goes back.
     *
     * Allowed: a list, such as [/queue/>, /topic/>].
     *
     * Default: `[]`.
     *
     * Items: Allowed: '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels.
     */
    drain?: string[];
    /**
     * Maximum distance of a consumer, in brokers, to which messages are forwarded. The highest value of all links applies.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `8`.
     */
    networkTTL?: string | number;
    /**
     * Prefer the consumers of this broker; others get the messages beyond their capacity. If any link has `false`, local and remote consumers take turns.
     *
     * Default: `true`.
     */
    preferLocal?: boolean;
    /**
     * User for the login at the other broker. If that is Lockstep, the user needs `link: true`.
     *
     * Allowed: text.
     */
    login?: string;
    /**
     * Passcode of this user, or `{ secret: NAME }` for an entry of `secrets`.
     *
     * Allowed: text, in quotes if it looks like a number.
     */
    passcode?:
      | string
      | {
          secret: string;
        };
    /**
     * Virtual host, sent as `host` in CONNECT. RabbitMQ uses it. Default: the host in `uri`, or `/` with `peer: stomp`.
     *
     * Allowed: text.
     */
    host?: string;
    /**
     * Certificates for `ssl://` and `wss://`.
     */
    tls?: {
      /**
       * PEM file with the certificate authorities for the other broker's certificate. Default: those of Node.js.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      ca?: string;
      /**
       * PEM file with the client certificate of this broker. Default: none.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      cert?: string;
      /**
       * PEM file with the private key of `cert`.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      key?: string;
    };
    /**
     * Maximum number of messages in transfer that the other broker has not confirmed yet. Default: 4000 with `peer: lockstep`, otherwise 1000, because a failure can duplicate this many.
     *
     * Allowed: a whole number of at least 1.
     */
    prefetch?: string | number;
    /**
     * Delay before a message can go back to a broker where it has been. It doubles with each visit. The lowest value of all links applies.
     *
     * Allowed: a time of at least 1ms, such as 5s, or a number of milliseconds.
     *
     * Default: `100ms`.
     */
    replayDelay?: string | number;
    /**
     * Maximum bandwidth for messages, on average over a second or longer. Default: no limit.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     */
    bytesPerSecond?: string | number;
    /**
     * Maximum size of a message, headers and body. Larger messages do not use this link. Default: no limit.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     */
    messageBytes?: string | number;
  }[];
  /**
   * Values of the secrets that the settings of the broker name with `{ secret: NAME }`, such as the passcodes of links. The environment variable `LOCKSTEP_SECRETS_NAME` overrides an entry. SIGHUP reloads them.
   *
   * Allowed: a map of names to text.
   */
  secrets?: {
    [k: string]: string;
  };
  /**
   * The nodes of this logical broker. Without `members`, it has only this node.
   */
  cluster?: {
    /**
     * Address where this node listens for the other nodes. Default: this node's address in `members`.
     *
     * Allowed: [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port.
     */
    listen?: string | number;
    /**
     * Founding members of the logical broker, including this node. All of them need the same entries; a node that joins later lists itself and at least one member. Once the broker is founded, the replicated membership applies, and the node logs differences: see docs/operate/membership.md.
     *
     * Allowed: a map of node ids to HOST:PORT.
     */
    members?: {
      /**
       * Id of a member, and the address where the others reach it.
       */
      [k: string]: string;
    };
    /**
     * File with the secret that all members share, at least 16 bytes. `secretFile` or `tls` is required if any member is beyond loopback.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    secretFile?: string;
    /**
     * The secret itself, in place of `secretFile`. In containers it comes from the environment variable `LOCKSTEP_SECRET`.
     *
     * Allowed: a text of at least 16 bytes, such as the output of `openssl rand -hex 32`.
     */
    secret?: string;
    /**
     * Mutual TLS between the members. Either all of them use it, or none. SIGHUP reloads the certificates.
     */
    tls?: {
      /**
       * PEM file with this node's certificate and any intermediate certificates. The certificate must name the node: see docs/operate/membership.md.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      cert: string;
      /**
       * PEM file with the private key of `cert`.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      key: string;
      /**
       * PEM file with the certificate authorities for members' certificates. No others are trusted.
       *
       * Allowed: a path, absolute or relative to the working directory.
       */
      ca: string;
    };
    /**
     * Run this node as a witness: it votes and keeps the part of the journal that another member lacks, but it has no queues and serves no clients. This cannot change once the node is a member. Fewer than half of the members can be witnesses.
     *
     * Default: `false`.
     */
    witness?: boolean;
    /**
     * Treat a member as dead if its connection breaks and it refuses a new one, so that another node takes over at once. Set this to `false` if there is a proxy between the nodes.
     *
     * Default: `true`.
     */
    refusedMeansDead?: boolean;
    /**
     * How long the master can be silent before a slave starts an election. Each slave waits for a random time between this value and twice this value. Increase it if a slow network causes unnecessary elections.
     *
     * Allowed: a time of at least 50ms, such as 5s, or a number of milliseconds.
     *
     * Default: `500ms`.
     */
    electionMs?: string | number;
    /**
     * Interval of the heartbeats that the master sends to the other nodes. At most a third of `electionMs`.
     *
     * Allowed: a time of at least 10ms, such as 5s, or a number of milliseconds.
     *
     * Default: `100ms`.
     */
    heartbeatMs?: string | number;
    /**
     * How long an unreachable node keeps the unacknowledged messages of its clients. Then the master delivers them to other consumers, marked as redelivered. If the process of the node has ended, this happens at once. If an unreachable node was the master, all messages of the queues that its clients consume wait for this time.
     *
     * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
     *
     * Default: `10s`.
     */
    lease?: string | number;
    /**
     * How long clients stay connected while there is no master. The node sends them heart-beats but reads no frames, and then closes their connections without an ERROR. It also closes them if it has a master but makes no progress for this time. If `limits.sendWait` is shorter, clients with a waiting frame get its ERROR first.
     *
     * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
     *
     * Default: `20s`.
     */
    masterWait?: string | number;
  };
  /**
   * Whether slaves serve clients. With `refuse`, the listeners of a node are open only while it is the master.
   *
   * Allowed: one of serve, refuse.
   *
   * Default: `serve`.
   */
  slaveClients?: 'serve' | 'refuse';
  /**
   * Threads for the clients' sockets, TLS and WebSocket; with 0, the main thread serves them. `auto` is 0 below 4 cores, and otherwise half of the cores, at most 4, for the listeners with TLS or WebSocket. A number applies to all listeners: see docs/operate/sizing.md#more-cores. Each node can have its own value. In `createBroker`, the default is 0.
   *
   * Allowed: auto, or a whole number from 0 to 64.
   *
   * Default: `auto`.
   */
  clientThreads?: string | number;
  /**
   * How long a connection of a client, node or link can be silent before the node checks whether the other machine still answers. If not, the connection is closed about 10 s later, or at most a quarter of this time later if data was waiting for it: see docs/clients/libraries.md#detection-of-dead-clients.
   *
   * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
   *
   * Default: `60s`.
   */
  keepAlive?: string | number;
  /**
   * The replicated journal on disk.
   */
  journal?: {
    /**
     * When writes are synced to disk: before they are confirmed (`always`), every second (`interval`), or when the operating system decides (`never`). With `always`, a receipt means that a majority of the nodes has the message on disk. With the others, a power failure can lose acknowledged messages.
     *
     * Allowed: one of always, interval, never.
     *
     * Default: `always`.
     */
    fsync?: 'always' | 'interval' | 'never';
    /**
     * Size of one journal file (segment), at most 2 GiB.
     *
     * Allowed: a size of at least 64KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `64MiB`.
     */
    segmentBytes?: string | number;
    /**
     * How much the journal grows, or how much of it becomes obsolete, before the node takes a snapshot and can delete older files. Default: `segmentBytes`.
     *
     * Allowed: a size of at least 64KiB, such as 64MiB, or a number of bytes.
     */
    snapshotBytes?: string | number;
    /**
     * Size of the journal's files above which producers are slowed down. Default: 80 % of the file system, including other programs' files.
     *
     * Allowed: a size of at least 1MiB, such as 64MiB, or a number of bytes.
     */
    softLimitBytes?: string | number;
    /**
     * Size of the journal's files above which SENDs are refused; ACKs continue. At least eight times `segmentBytes`. Default: 90 % of the file system, including other programs' files.
     *
     * Allowed: a size of at least 1MiB, such as 64MiB, or a number of bytes.
     */
    hardLimitBytes?: string | number;
    /**
     * Memory for messages that were read back from the disk. The newest messages are in memory in addition.
     *
     * Allowed: a size of at least 1MiB, such as 64MiB, or a number of bytes.
     *
     * Default: `64MiB`.
     */
    cacheBytes?: string | number;
  };
  /**
   * Limits for each client, unless a key says otherwise. A client that exceeds a limit gets an ERROR that names it, and is disconnected.
   */
  limits?: {
    /**
     * Maximum size of the command line and headers of a frame.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `64KiB`.
     */
    headerBytes?: string | number;
    /**
     * Maximum number of headers in a frame.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `1000`.
     */
    headers?: string | number;
    /**
     * Maximum size of the body of a frame. `bodyBytes` and `headerBytes` together can be at most 128.5 MiB, because a message is one entry of the journal.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `16MiB`.
     */
    bodyBytes?: string | number;
    /**
     * Memory for unfinished frames above 16 KiB and open transactions, for all connections of this node together. When it is used up, a client that sends more gets the ERROR. Default: an eighth of the memory of the machine or container, at most 1 GiB.
     *
     * Allowed: a size of at least 1MiB, such as 64MiB, or a number of bytes.
     */
    halfSentBytes?: string | number;
    /**
     * Memory for the index of waiting messages, about 32 bytes for each message. When it is used up, SENDs are refused; ACKs continue. Default: half of the memory of the machine or container.
     *
     * Allowed: a size of at least 1MiB, such as 64MiB, or a number of bytes.
     */
    indexBytes?: string | number;
    /**
     * Has no effect. It is accepted so that older configuration files stay valid.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `64MiB`.
     */
    memoryBytes?: string | number;
    /**
     * Maximum number of client connections to this node. Each needs a file descriptor. The node logs a warning at the start if `ulimit -n` is too low.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `10000`.
     */
    connections?: string | number;
    /**
     * Maximum number of subscriptions of one connection, and of its temporary destinations.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `1000`.
     */
    subscriptions?: string | number;
    /**
     * Maximum number of open transactions of one connection.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `100`.
     */
    transactions?: string | number;
    /**
     * Maximum number of frames in a transaction.
     *
     * Allowed: a whole number of at least 1.
     *
     * Default: `10000`.
     */
    transactionFrames?: string | number;
    /**
     * Maximum size of all open transactions of one connection, headers and bodies. Increase it with care: a COMMIT is one entry of the journal, and a very large one can delay the heartbeats of a busy master until it loses mastership.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `32MiB`.
     */
    transactionBytes?: string | number;
    /**
     * How long a new client can take to send its CONNECT frame. The same limit applies to the handshakes before it (PROXY header, TLS and HTTP).
     *
     * Allowed: a time of at least 100ms, such as 5s, or a number of milliseconds.
     *
     * Default: `10s`.
     */
    connectMs?: string | number;
    /**
     * How long a frame can wait while the broker accepts nothing, for example because there is no majority or the disk hangs. Then the client gets an ERROR with the reason.
     *
     * Allowed: a time of at least 1s, such as 5s, or a number of milliseconds.
     *
     * Default: `30s`.
     */
    sendWait?: string | number;
    /**
     * Maximum size of the frames that wait behind a blocked SEND of one connection. The node continues to read from a blocked producer that has unacknowledged messages, so that its ACKs take effect. If more than this waits for 5 s, the client gets an ERROR: see docs/clients/flow-control.md.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `1MiB`.
     */
    parkedBytes?: string | number;
    /**
     * How long a transaction can stay open without a new frame. Then the client gets an ERROR, and messages acknowledged in the transaction return to their queues.
     *
     * Allowed: a time, such as 500ms or 5m, or a number of milliseconds; 0 means no limit.
     *
     * Default: `30m`.
     */
    transactionAge?: string | number;
    /**
     * Maximum backlog of a topic subscription. Each message counts with its headers, its body and 420 bytes of memory. A client that exceeds it is too slow, and is disconnected unless `slowSubscriber` of the destination says otherwise.
     *
     * Allowed: a size of at least 1KiB, such as 64MiB, or a number of bytes.
     *
     * Default: `16MiB`.
     */
    topicBacklogBytes?: string | number;
  };
  /**
   * The log, on standard output.
   *
   * Default: nothing is printed unless `level` or `pretty` is given.
   */
  log?: {
    /**
     * The lowest level that is logged.
     *
     * Allowed: one of debug, info, warn, error.
     *
     * Default: `info`.
     */
    level?: 'debug' | 'info' | 'warn' | 'error';
    /**
     * Write human-readable lines instead of JSON.
     *
     * Default: `false`.
     */
    pretty?: boolean;
    /**
     * File for a copy of the audit trail: see docs/operate/security.md#the-audit-trail. SIGHUP reopens it, so it can be rotated. Default: none.
     *
     * Allowed: a path, absolute or relative to the working directory.
     */
    auditFile?: string;
  };
}
