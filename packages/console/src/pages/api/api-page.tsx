import type { JSX } from 'preact';

import type { Method } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { Loaded } from '../../parts/loaded.tsx';
import { isFound, Search } from '../../parts/search.tsx';
import { ApiField, ApiFields } from './api-fields.tsx';
import { typeText } from './open-api.ts';
import type { ApiDescription, ApiOperation, ApiSchema } from './open-api.ts';
import { TryRequest } from './try-request.tsx';

/** The document changes only with the version of the program. */
const everyMs = 3_600_000;

/** Shows the admin API as the node's OpenAPI document describes it. */
export function ApiPage(): JSX.Element {
  const resource = useResource<ApiDescription>('api/openapi.json', everyMs);
  const { value } = resource;
  const operations = Object.entries(value?.paths ?? {}).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ path, method: method.toUpperCase() as Method, operation })),
  );
  const found = operations
    .filter(({ path, method, operation }) => isFound(method, path, operation.summary))
    .toSorted((a, b) => (a.path < b.path ? -1 : a.path > b.path ? 1 : 0));
  return (
    <>
      <div class="head">
        <h1>API</h1>
        <Search label="Search the API" />
        <a class="last" href="api/openapi.json">
          OpenAPI document
        </a>
      </div>
      <p>Programs can do everything that this console does. Every node answers.</p>
      <Loaded resource={resource} what="the description of the API">
        {() => found.length === 0 && <p class="none">No request matches.</p>}
      </Loaded>
      <div class="operations">
        {found.map(({ path, method, operation }) => (
          <details key={`${method} ${path}`}>
            <summary>
              <b>{method}</b> <code>{path}</code> <span>{operation.summary}</span>
            </summary>
            <Operation operation={operation} named={value!.components.schemas} />
            <TryRequest method={method} template={path} operation={operation} named={value!.components.schemas} />
          </details>
        ))}
      </div>
    </>
  );
}

interface OperationProps {
  readonly operation: ApiOperation;
  readonly named: ApiDescription['components']['schemas'];
}

function Operation({ operation, named }: OperationProps): JSX.Element {
  const { description, parameters = [], requestBody, responses } = operation;
  const body = requestBody?.content['application/json']?.schema;
  return (
    <>
      {description !== '' && <p>{description}</p>}
      {parameters.length > 0 && (
        <>
          <h2>Parameters</h2>
          <ul class="schema">
            {parameters.map(({ name, schema, required, description }) => (
              <li key={name}>
                <ApiField name={name} schema={schema} isRequired={required} description={description} />
              </li>
            ))}
          </ul>
        </>
      )}
      {body !== undefined && <Part title="Body" schema={body} named={named} />}
      {Object.entries(responses).map(([code, { content }]) =>
        Object.entries(content).map(([type, { schema }]) => (
          <Part
            key={code}
            title={`${code === 'default' ? 'Errors' : code}: ${type.endsWith('json') ? typeText(schema) : type}`}
            schema={schema}
            named={named}
          />
        )),
      )}
    </>
  );
}

interface PartProps {
  readonly title: string;
  readonly schema: ApiSchema;
  readonly named: OperationProps['named'];
}

function Part({ title, schema, named }: PartProps): JSX.Element {
  return (
    <>
      <h2>{title}</h2>
      <ApiFields schema={schema} named={named} />
    </>
  );
}
