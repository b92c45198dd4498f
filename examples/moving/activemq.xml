<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="shop">
    <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
      <compositeTopic name="sales.eu"><forwardTo><queue physicalName="orders.audit"/></forwardTo></compositeTopic>
    </virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>
    <destinationPolicy><policyMap><policyEntries>
      <policyEntry topic=">">
        <pendingMessageLimitStrategy><constantPendingMessageLimitStrategy limit="1000"/></pendingMessageLimitStrategy>
      </policyEntry>
    </policyEntries></policyMap></destinationPolicy>
    <plugins>
      <simpleAuthenticationPlugin><users>
        <authenticationUser username="mover" password="mover-secret" groups="admins"/>
        <authenticationUser username="web" password="web-secret" groups="web"/>
        <authenticationUser username="billing" password="billing-secret" groups="billing"/>
      </users></simpleAuthenticationPlugin>
      <authorizationPlugin><map><authorizationMap><authorizationEntries>
        <authorizationEntry queue=">" read="admins" write="admins" admin="admins"/>
        <authorizationEntry queue="orders.>" read="billing" write="web" admin="web,billing"/>
        <authorizationEntry queue="*.audit" read="web"/>
        <authorizationEntry topic=">" read="admins,billing" write="admins,web" admin="admins,web,billing"/>
      </authorizationEntries></authorizationMap></map></authorizationPlugin>
    </plugins>
    <transportConnectors>
      <transportConnector uri="stomp://0.0.0.0:61613?wireFormat.maxFrameSize=104857600"/>
    </transportConnectors>
  </broker>
</beans>
