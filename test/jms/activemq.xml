<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="shop" populateJMSXUserID="true">
    <plugins>
      <simpleAuthenticationPlugin><users>
        <authenticationUser username="web" password="web-secret" groups="web"/>
        <authenticationUser username="billing" password="billing-secret" groups="billing"/>
        <authenticationUser username="shipping" password="shipping-secret" groups="shipping"/>
        <authenticationUser username="prices" password="prices-secret" groups="prices"/>
      </users></simpleAuthenticationPlugin>
      <authorizationPlugin><map><authorizationMap><authorizationEntries>
        <authorizationEntry queue="orders.>" read="billing" write="web" admin="web,billing"/>
        <authorizationEntry topic="sales.>" read="billing" write="web" admin="web,billing"/>
        <authorizationEntry topic="VirtualTopic.>" write="web" admin="web"/>
        <authorizationEntry queue="Consumer.shipping.>" read="shipping" admin="shipping"/>
        <authorizationEntry queue="prices" read="prices" write="web" admin="web,prices"/>
        <authorizationEntry topic="ActiveMQ.Advisory.>" read="*" admin="*"/>
      </authorizationEntries></authorizationMap></map></authorizationPlugin>
    </plugins>
    <transportConnectors>
      <transportConnector uri="tcp://0.0.0.0:61616"/>
    </transportConnectors>
  </broker>
</beans>
