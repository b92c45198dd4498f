<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="shop">
    <plugins>
      <simpleAuthenticationPlugin><users>
        <authenticationUser username="web" password="web-secret" groups="web"/>
        <authenticationUser username="billing" password="billing-secret" groups="billing"/>
      </users></simpleAuthenticationPlugin>
      <authorizationPlugin><map><authorizationMap><authorizationEntries>
        <authorizationEntry queue="orders.>" read="billing" write="web" admin="web,billing"/>
        <authorizationEntry topic="sales.>" read="billing" write="web" admin="web,billing"/>
        <authorizationEntry topic="ActiveMQ.Advisory.>" read="web,billing" write="web,billing" admin="web,billing"/>
      </authorizationEntries></authorizationMap></map></authorizationPlugin>
    </plugins>
    <transportConnectors>
      <transportConnector uri="tcp://0.0.0.0:61616"/>
    </transportConnectors>
  </broker>
</beans>
