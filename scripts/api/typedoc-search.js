/** A TypeDoc plugin that lets the search find `bucket.get`. TypeDoc itself indexes only the bare name, `get`. */
import { IndexEvent } from 'typedoc';

export function load(application) {
  application.renderer.on(IndexEvent.PREPARE_INDEX, ({ searchResults, searchFields, searchFieldWeights }) => {
    searchFieldWeights.qualifiedName = 1;
    for (const [index, { parent, name }] of searchResults.entries()) {
      searchFields[index].qualifiedName = `${parent.name}.${name}`;
    }
  });
}
