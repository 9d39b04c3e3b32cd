import{a,b,c}from"./chunk-WJGJGYQS.js";import"./chunk-2JVZQ4ZI.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
