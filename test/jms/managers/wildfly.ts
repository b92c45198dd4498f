/** Runs the bean in WildFly. The bean, its connections for invoices, and the resource adapter each have their own login. */
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { Application, quickRecovery } from './applications.ts';
import type { Surroundings } from './applications.ts';

const target = join(import.meta.dirname, 'target');
const adapterClass = (name: string): string => `org.apache.activemq.ra.ActiveMQ${name}`;

function property(name: string, value: string): string {
  return `<config-property>
    <config-property-name>${name}</config-property-name>
    <config-property-type>java.lang.String</config-property-type>
    <config-property-value>${value}</config-property-value>
  </config-property>`;
}

function describeAdapter(uri: string): string {
  return `<connector xmlns="https://jakarta.ee/xml/ns/jakartaee" version="2.0" metadata-complete="true">
  <resourceadapter>
    <resourceadapter-class>${adapterClass('ResourceAdapter')}</resourceadapter-class>
    ${property('ServerUrl', uri.replaceAll('&', '&amp;'))} ${property('UserName', 'adapter')} ${property('Password', 'test')}
    <outbound-resourceadapter>
      <connection-definition>
        <managedconnectionfactory-class>${adapterClass('ManagedConnectionFactory')}</managedconnectionfactory-class>
        ${property('UserName', 'invoices')} ${property('Password', 'test')}
        <connectionfactory-interface>jakarta.jms.ConnectionFactory</connectionfactory-interface>
        <connectionfactory-impl-class>${adapterClass('ConnectionFactory')}</connectionfactory-impl-class>
        <connection-interface>jakarta.jms.Connection</connection-interface>
        <connection-impl-class>org.apache.activemq.ra.ManagedConnectionProxy</connection-impl-class>
      </connection-definition>
      <transaction-support>XATransaction</transaction-support>
    </outbound-resourceadapter>
    <inbound-resourceadapter><messageadapter><messagelistener>
      <messagelistener-type>jakarta.jms.MessageListener</messagelistener-type>
      <activationspec><activationspec-class>${adapterClass('ActivationSpec')}</activationspec-class></activationspec>
    </messagelistener></messageadapter></inbound-resourceadapter>
  </resourceadapter>
</connector>`;
}

const poolXml = `<ironjacamar>
  <transaction-support>XATransaction</transaction-support>
  <connection-definitions>
    <connection-definition class-name="${adapterClass('ManagedConnectionFactory')}" jndi-name="java:/broker" pool-name="broker">
      <recovery no-recovery="true"/>
    </connection-definition>
  </connection-definitions>
</ironjacamar>`;

const beanXml = `<ejb-jar xmlns="https://jakarta.ee/xml/ns/jakartaee" version="4.0"><enterprise-beans><message-driven>
  <ejb-name>BillingBean</ejb-name>
  <activation-config>${[
    ['userName', 'billing'],
    ['password', 'test'],
  ]
    .map(
      ([name, value]) => `<activation-config-property>
      <activation-config-property-name>${name}</activation-config-property-name>
      <activation-config-property-value>${value}</activation-config-property-value>
    </activation-config-property>`,
    )
    .join('')}</activation-config>
  <resource-ref>
    <res-ref-name>lockstep.managers.bean.BillingBean/broker</res-ref-name>
    <res-type>jakarta.jms.ConnectionFactory</res-type>
    <lookup-name>java:/broker</lookup-name>
  </resource-ref>
</message-driven></enterprise-beans></ejb-jar>`;

const mdbXml = `<mdb>
  <resource-adapter-ref resource-adapter-name="activemq.rar"/>
  <bean-instance-pool-ref pool-name="mdb-strict-max-pool"/>
</mdb>`;

export function startWildFly({ directory, uris }: Surroundings): Application {
  const home = join(target, 'wildfly', readdirSync(join(target, 'wildfly'))[0]!);
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  };
  cpSync(join(home, 'standalone/configuration'), join(directory, 'configuration'), { recursive: true });
  const settings = readFileSync(join(directory, 'configuration/standalone.xml'), 'utf8')
    .replace('</session-bean>', `$&${mdbXml}`)
    .replaceAll(/(name="txn-[\w-]+" port=)"\d+"/g, '$1"0"');
  put('configuration/standalone.xml', settings);
  const [adapter, bean] = ['deployments/activemq.rar', 'deployments/billing.war'];
  put(`${adapter}/META-INF/ra.xml`, describeAdapter(uris[0]!));
  put(`${adapter}/META-INF/ironjacamar.xml`, poolXml);
  put(`${bean}/WEB-INF/ejb-jar.xml`, beanXml);
  for (const name of [adapter, bean]) {
    put(`${name}/META-INF/MANIFEST.MF`, 'Dependencies: jakarta.jms.api, org.slf4j\n');
    put(`${name}.dodeploy`, '');
  }
  for (const jar of readdirSync(join(target, 'dependency')).filter((name) =>
    /^(activemq-(ra|client|broker)|hawtbuf)/.test(name),
  ))
    cpSync(join(target, 'dependency', jar), join(directory, adapter, jar));
  for (const part of ['lockstep/managers/Orders.class', 'lockstep/managers/bean'])
    cpSync(join(target, 'classes', part), join(directory, bean, 'WEB-INF/classes', part), { recursive: true });
  return new Application(directory, [
    ...quickRecovery,
    ...['http', 'https', 'management.http'].map((name) => `-Djboss.${name}.port=0`),
    ...['-Djboss.qualified.host.name=localhost', '-Djboss.tx.node.id=shop', '-Dinvoices=true'],
    ...[`-Djboss.home.dir=${home}`, `-Djboss.server.base.dir=${directory}`],
    `-Dlogging.configuration=file:${join(directory, 'configuration/logging.properties')}`,
    `-Dorg.jboss.boot.log.file=${join(directory, 'boot.log')}`,
    ...['-jar', join(home, 'jboss-modules.jar'), '-mp', join(home, 'modules'), 'org.jboss.as.standalone'],
  ]);
}
