package lockstep.jms;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** A ServerSessionPool that hands out its sessions in turn. The test runs them. */
public final class SessionPool implements InvocationHandler {
  private final List<Object> sessions;
  private final AtomicInteger turns = new AtomicInteger();

  /** Each session needs a listener. */
  public SessionPool(List<Object> sessions) {
    this.sessions = sessions;
  }

  /** Serves getServerSession, the only method of the interface. */
  @Override
  public Object invoke(Object pool, Method getServerSession, Object[] none) {
    Object session = sessions.get(turns.getAndIncrement() % sessions.size());
    return Proxy.newProxyInstance(
        getClass().getClassLoader(),
        new Class<?>[] {getServerSession.getReturnType()},
        (proxy, method, arguments) -> method.getName().equals("getSession") ? session : null);
  }
}
