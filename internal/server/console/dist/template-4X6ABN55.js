import{a,b,c}from"./chunk-URZ6DH4X.js";import"./chunk-555ORR7W.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
